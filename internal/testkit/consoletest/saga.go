package consoletest

import "time"

// BlockDeadline adds the instance order-7 of the saga shipping. The event "deadline" of its deadline
// "payment" waits for the dead letter "unpaid".
func (s *Site) BlockDeadline() {
	s.tb.Helper()
	s.Die("unpaid", "payment-7", "no such account")
	s.Fail("deadline", "order-7", "an earlier event is not handled yet")
	for _, text := range []string{
		`UPDATE seambus_parked SET waiting = json_set(waiting, '$.block', json('{"instance":"order-7","deadline":"payment","dead_letter":{"topic":"orders","id":"unpaid"}}'))
WHERE event_id = 'deadline' AND ?1 > 0`,
		`INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at)
VALUES ('order-7', 'shipping', 'open', '{}', '{"deadlines":{"payment":{"at":"2026-01-02T03:04:05Z"}}}', ?1, ?1, ?1 + 9000000000)`,
	} {
		_, err := s.DB.ExecContext(s.tb.Context(), text, time.Now().UnixMicro())
		must(s.tb, err)
	}
}
