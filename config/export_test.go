package config

// ZoneRemedy returns the advice for an unknown zone.
var ZoneRemedy = zoneRemedy

// DataSource returns the data source name for the database's driver.
func DataSource(l Link) string { return l.dataSource() }

// MissingDriver returns the error for a driver that is not imported.
func MissingDriver(l Link) error { return sqlDrivers()[l.Scheme].among(nil) }
