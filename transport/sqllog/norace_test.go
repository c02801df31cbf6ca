//go:build !race

package sqllog_test

const raceDetector = false
