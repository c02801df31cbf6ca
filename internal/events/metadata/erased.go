package metadata

const (
	// Erased is the error class of an erased event in outbox and inbox. It also replaces the reasons of
	// earlier orders in the audits.
	Erased = "erased"
	// ErasedInLog begins the metadata of an erased message of the transport sql. No publisher can write
	// it, because encoded metadata has no space after the brace.
	ErasedInLog = `{ "seambus_erased":`
)
