package brokers

// KafkaSize returns the size of a new topic as settings of a [transport.Resource]. A number below one
// stands for the broker's default, and is left out.
func KafkaSize(partitions int32, replicas int16) map[string]any {
	settings := make(map[string]any)
	if partitions > 0 {
		settings["partitions"] = partitions
	}
	if replicas > 0 {
		settings["replication_factor"] = replicas
	}
	return settings
}
