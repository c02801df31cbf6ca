package wmsql

var ErrNoSubscriber = errNoSubscriber
