package kafkatest

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// This file implements just enough of the Java Debug Wire Protocol (JDWP) to suspend selected threads of a JVM.

// A jdwpCommand has the number of a command set, and the number of a command in that set.
type jdwpCommand [2]byte

var (
	jdwpAllThreads  = jdwpCommand{1, 4}
	jdwpSignature   = jdwpCommand{2, 1}
	jdwpFields      = jdwpCommand{2, 4}
	jdwpClassOf     = jdwpCommand{9, 1}
	jdwpFieldValues = jdwpCommand{9, 2}
	jdwpThreadName  = jdwpCommand{11, 1}
	jdwpSuspend     = jdwpCommand{11, 2}
	jdwpResume      = jdwpCommand{11, 3}
	jdwpFrames      = jdwpCommand{11, 6}
	jdwpThisObject  = jdwpCommand{16, 3}
)

// A jdwpID names a thread, object, class, field or stack frame. All of these have 8 bytes in a 64-bit HotSpot JVM.
type jdwpID uint64

const jdwpTimeout = 30 * time.Second

// errObjectGone means that a thread has ended, or that an object was garbage collected.
var errObjectGone = errors.New("the object no longer exists")

// A debugger is a connection to the debug agent of a JVM. When it closes, the JVM resumes all threads.
type debugger struct{ net.Conn }

func attachDebugger(addr string) (debugger, error) {
	const handshake = "JDWP-Handshake"
	conn, err := net.DialTimeout("tcp", addr, jdwpTimeout)
	if err != nil {
		return debugger{}, err
	}
	conn.SetDeadline(time.Now().Add(jdwpTimeout))
	if _, err = io.WriteString(conn, handshake); err == nil {
		_, err = io.ReadFull(conn, make([]byte, len(handshake)))
	}
	if err != nil {
		conn.Close()
		return debugger{}, fmt.Errorf("JDWP handshake: %w", err)
	}
	return debugger{conn}, nil
}

// call sends a command and returns its reply. Each argument must have a fixed size, such as an int32 or the JDWP id of a
// thread.
func (d debugger) call(command jdwpCommand, arguments ...any) (*jdwpReply, error) {
	const headerSize = 11 // the length, the packet id, flags, and the command or the error code
	packet := append(make([]byte, headerSize-len(command)), command[:]...)
	for _, argument := range arguments {
		var err error
		if packet, err = binary.Append(packet, binary.BigEndian, argument); err != nil {
			return nil, err
		}
	}
	binary.BigEndian.PutUint32(packet, uint32(len(packet)))
	d.SetDeadline(time.Now().Add(jdwpTimeout))
	if _, err := d.Write(packet); err != nil {
		return nil, err
	}
	// The debugger subscribes to no events, so the next packet is the reply.
	header := make([]byte, headerSize)
	if _, err := io.ReadFull(d, header); err != nil {
		return nil, err
	}
	reply := make(jdwpReply, binary.BigEndian.Uint32(header)-headerSize)
	if _, err := io.ReadFull(d, reply); err != nil {
		return nil, err
	}
	const invalidThread, invalidObject = 10, 20
	switch code := binary.BigEndian.Uint16(header[headerSize-2:]); code {
	case 0:
		return &reply, nil
	case invalidThread, invalidObject:
		return nil, errObjectGone
	default:
		return nil, fmt.Errorf("JDWP command %v failed with error code %d", command, code)
	}
}

// callForText sends a command whose reply is a string.
func (d debugger) callForText(command jdwpCommand, arguments ...any) (string, error) {
	reply, err := d.call(command, arguments...)
	if err != nil {
		return "", err
	}
	return reply.text(), nil
}

// callForID sends a command whose reply is the id of an object or a class.
func (d debugger) callForID(command jdwpCommand, arguments ...any) (jdwpID, error) {
	reply, err := d.call(command, arguments...)
	if err != nil {
		return 0, err
	}
	return reply.taggedID(), nil
}

// threads returns all live threads.
func (d debugger) threads() (threads []jdwpID, err error) {
	reply, err := d.call(jdwpAllThreads)
	if err != nil {
		return nil, err
	}
	for range reply.number() {
		threads = append(threads, reply.id())
	}
	return threads, nil
}

// receiver finds the innermost stack frame of a suspended thread whose class matches isClass, and returns that frame's
// "this" object. isClass is called with a class signature, such as "Ljava/lang/Thread;".
func (d debugger) receiver(thread jdwpID, isClass func(signature string) bool) (jdwpID, error) {
	const firstFrame, allFrames = int32(0), int32(-1)
	frames, err := d.call(jdwpFrames, thread, firstFrame, allFrames)
	if err != nil {
		return 0, err
	}
	for range frames.number() {
		frame := frames.id()
		class := frames.taggedID()
		frames.take(16) // the method, and the position in it
		signature, err := d.callForText(jdwpSignature, class)
		if err != nil {
			return 0, err
		}
		if isClass(signature) {
			return d.callForID(jdwpThisObject, thread, frame)
		}
	}
	return 0, errors.New("the class is not on the thread's stack")
}

// classOfField reads the named field of an object, and returns the class signature of the field's value.
func (d debugger) classOfField(object jdwpID, name string) (string, error) {
	field, err := d.field(object, name)
	if err != nil {
		return "", err
	}
	values, err := d.call(jdwpFieldValues, object, int32(1), field)
	if err != nil {
		return "", err
	}
	values.number() // the number of values, always 1
	class, err := d.callForID(jdwpClassOf, values.taggedID())
	if err != nil {
		return "", err
	}
	return d.callForText(jdwpSignature, class)
}

// field returns the id of the named field, which the object's own class must declare.
func (d debugger) field(object jdwpID, name string) (jdwpID, error) {
	class, err := d.callForID(jdwpClassOf, object)
	if err != nil {
		return 0, err
	}
	fields, err := d.call(jdwpFields, class)
	if err != nil {
		return 0, err
	}
	for range fields.number() {
		field := fields.id()
		if fields.text() == name {
			return field, nil
		}
		fields.text()   // the type
		fields.number() // the modifiers
	}
	return 0, fmt.Errorf("the class has no field %q", name)
}

// A jdwpReply is the unread part of a reply.
type jdwpReply []byte

func (r *jdwpReply) take(size int) []byte {
	taken := (*r)[:size]
	*r = (*r)[size:]
	return taken
}

func (r *jdwpReply) number() int { return int(binary.BigEndian.Uint32(r.take(4))) }

func (r *jdwpReply) text() string { return string(r.take(r.number())) }

func (r *jdwpReply) id() jdwpID { return jdwpID(binary.BigEndian.Uint64(r.take(8))) }

// taggedID skips a one-byte type tag, and reads the id after it.
func (r *jdwpReply) taggedID() jdwpID {
	r.take(1)
	return r.id()
}
