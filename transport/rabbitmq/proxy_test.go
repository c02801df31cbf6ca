package rabbitmq

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"testing"
)

// proxy stands in front of the broker. It can cut connections, and play an alarm as the broker does:
// it blocks each connection that publishes, and reads no more from it.
type proxy struct {
	address, server string

	mu      sync.Mutex
	open    []net.Conn
	down    bool
	alarm   chan struct{} // closed at the end of the alarm; nil without one
	methods map[[2]uint16]int
}

// Class and method of some frames.
var (
	basicCancel  = [2]uint16{60, 30}
	basicPublish = [2]uint16{60, 40}
	basicReject  = [2]uint16{60, 90}
	basicNack    = [2]uint16{60, 120}
)

// behindProxy returns a copy of s for a new proxy. secure may be nil.
func behindProxy(t *testing.T, s *Settings, secure *tls.Config) (*Settings, *proxy) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	p := &proxy{address: listener.Addr().String(), server: s.Servers[0], methods: make(map[[2]uint16]int)}
	t.Cleanup(func() {
		listener.Close()
		p.setDown(true)
	})
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			if secure != nil {
				client = tls.Server(client, secure)
			}
			go p.serve(client)
		}
	}()
	c := *s
	c.Servers = []string{p.address}
	return &c, p
}

func (p *proxy) serve(client net.Conn) {
	defer client.Close()
	broker, err := net.Dial("tcp", p.server)
	if err != nil {
		return
	}
	defer broker.Close()
	p.mu.Lock()
	p.open = append(p.open, client, broker)
	down := p.down
	p.mu.Unlock()
	if down {
		return
	}
	if _, err := io.CopyN(broker, client, 8); err != nil { // the protocol's header
		return
	}
	go func() {
		defer client.Close()
		for frame := readFrame(broker); frame != nil; frame = readFrame(broker) {
			client.Write(frame)
		}
	}()
	for frame := readFrame(client); frame != nil; frame = readFrame(client) {
		if alarm := p.note(frame); alarm != nil {
			const reason = "low on memory\x1b[2J"
			client.Write(connectionFrame(60, append([]byte{byte(len(reason))}, reason...)))
			<-alarm
			client.Write(connectionFrame(61, nil))
		}
		broker.Write(frame)
	}
}

// note counts a frame. It returns the alarm if the frame must wait for its end.
func (p *proxy) note(frame []byte) <-chan struct{} {
	if frame[0] != 1 {
		return nil
	}
	method := [2]uint16{binary.BigEndian.Uint16(frame[7:]), binary.BigEndian.Uint16(frame[9:])}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.methods[method]++
	if method != basicPublish {
		return nil
	}
	return p.alarm
}

func (p *proxy) count(method [2]uint16) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.methods[method]
}

func readFrame(from io.Reader) []byte {
	var frame bytes.Buffer
	if _, err := io.CopyN(&frame, from, 7); err != nil {
		return nil
	}
	if _, err := io.CopyN(&frame, from, int64(binary.BigEndian.Uint32(frame.Bytes()[3:]))+1); err != nil {
		return nil
	}
	return frame.Bytes()
}

func connectionFrame(method byte, arguments []byte) []byte {
	frame := binary.BigEndian.AppendUint32([]byte{1, 0, 0}, uint32(4+len(arguments)))
	return append(append(append(frame, 0, 10, 0, method), arguments...), 0xCE)
}

// setDown cuts all connections, and says whether new ones are cut too.
func (p *proxy) setDown(down bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.open {
		c.Close()
	}
	p.open, p.down = nil, down
}

func (p *proxy) raiseAlarm() (end func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.alarm = make(chan struct{})
	return sync.OnceFunc(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		close(p.alarm)
		p.alarm = nil
	})
}
