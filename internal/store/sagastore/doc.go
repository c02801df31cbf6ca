// Package sagastore has the SQL of sagas. It does not know the types of their states.
//
// # Tables
//
// seambus_sagas has one row for each instance, with its state, deadlines and early events. It is
// created with the tables of the inbox. An erasure or an expiry also adds entries to the inbox's seambus_audit.
//
// # Files in reading order
//
//	instance.go  a row and its statuses
//	sealed.go    the stored form of an encrypted state
//	writer.go    the [Writer] of package saga; it locks and saves an instance in a handler's transaction
//	tokens.go    reads which deadlines are set, to find outdated blocks
//	store.go     the [Store] of operators and of the inbox's sweep; it lists and deletes instances
//	running.go   lists the open instances in pages, for the console
//	letters.go   counts the dead letters of instances in the inbox's seambus_parked, for the console
//	expire.go    deletes instances that never started, with a record
//	hasten.go    moves deadlines back, for the test kit
//	database.go  whether two pools lead to one database
//	erase.go     erases an instance or one of its early events, for package erase
package sagastore
