package fsm

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

var (
	// ErrMalformed is wrapped by the error for bytes that lockd has not written:
	// damaged, cut short, or another program's.
	ErrMalformed = errors.New("malformed")
	// ErrNewer is wrapped by the error for bytes that a newer lockd has written
	// and this build cannot read.
	ErrNewer = errors.New("written by a newer lockd")
)

// A coder encodes and decodes messages in the protobuf wire format. Each kind of
// message has one function that lists its fields, and the coder runs the same list in
// both directions, like the filters of XDR:
//
//	func giveFields(c *coder, x *gate.Give) {
//		message(c, 1, &x.Name, nameFields)
//		integer(c, 2, &x.Token)
//	}
//
// A list names the fields in ascending order of their numbers. Encoding leaves out
// zero values. Decoding fails with ErrNewer at a field that this build does not know.
type coder struct {
	decoding bool
	// buf is the output so far, or the whole input.
	buf []byte

	// The remaining fields are for decoding only. The current message ends at end,
	// and its next field has the given number and type; its value starts at pos.
	pos, end int
	num      protowire.Number
	typ      protowire.Type
	// err is the first error. After it, every message looks as if it had no more fields.
	err error
	// recent is for sharedText. It may be nil.
	recent *recentTexts
}

// noField is the number of the next field at the end of a message. It is higher
// than any real one.
const noField protowire.Number = math.MaxInt32

// encode appends the message x, without tag and length, to b.
func encode[T any](b []byte, x *T, fields func(*coder, *T)) []byte {
	c := coder{buf: b}
	fields(&c, x)
	return c.buf
}

// decode returns the message that b holds.
func decode[T any](b []byte, fields func(*coder, *T)) (*T, error) {
	c, x := coder{decoding: true, buf: b}, new(T)
	decodeBody(&c, len(b), x, fields)
	return x, c.err
}

// decodeNext is decode for one of many messages. They share the coder and its recent texts.
func decodeNext[T any](c *coder, b []byte, x *T, fields func(*coder, *T)) error {
	if c.recent == nil {
		c.recent = new(recentTexts)
	}
	*c = coder{decoding: true, buf: b, recent: c.recent}
	decodeBody(c, len(b), x, fields)
	return c.err
}

// decodeBody decodes a message of n bytes that starts at pos.
func decodeBody[T any](c *coder, n int, x *T, fields func(*coder, *T)) {
	outer := c.end
	c.end = c.pos + n
	c.next()
	fields(c, x)
	if c.num != noField {
		c.failWith(fmt.Errorf("%w: unknown field %d", ErrNewer, c.num))
	}
	c.end = outer
}

// next reads the tag of the next field.
func (c *coder) next() {
	if c.err != nil || c.pos == c.end {
		c.num = noField
		return
	}
	num, typ, n := protowire.ConsumeTag(c.buf[c.pos:c.end])
	if n < 0 {
		c.fail(protowire.ParseError(n))
		return
	}
	c.num, c.typ, c.pos = num, typ, c.pos+n
}

// at reports whether field num comes next.
func (c *coder) at(num protowire.Number) bool {
	if c.num < num {
		c.failWith(fmt.Errorf("%w: unknown field %d", ErrNewer, c.num))
	}
	return c.num == num
}

// fail ends decoding with ErrMalformed.
func (c *coder) fail(why any) {
	c.failWith(fmt.Errorf("%w: field %d at byte %d of %d: %v", ErrMalformed, c.num, c.pos, len(c.buf), why))
}

// failWith ends decoding with err, unless there was an error before.
func (c *coder) failWith(err error) {
	if c.err == nil {
		c.err = err
	}
	c.num = noField
}

// require checks a condition that the lock table relies on. A message that breaks it
// would halt every node once it is in the log, so encoding it panics on the node that made
// it, and decoding it fails.
func (c *coder) require(ok bool, what string) {
	switch {
	case ok || c.err != nil:
	case c.decoding:
		c.fail("missing " + what)
	default:
		panic("fsm: encoding a message without " + what)
	}
}

// expect checks the wire type of the next field.
func (c *coder) expect(typ protowire.Type) bool {
	if c.typ != typ {
		c.fail(fmt.Sprintf("wire type %d, want %d", c.typ, typ))
		return false
	}
	return true
}

// varint reads the value of the next field, a number of at most max.
func (c *coder) varint(max uint64) uint64 {
	if !c.expect(protowire.VarintType) {
		return 0
	}
	x, n := protowire.ConsumeVarint(c.buf[c.pos:c.end])
	switch {
	case n < 0:
		c.fail(protowire.ParseError(n))
		return 0
	case x > max:
		c.fail(fmt.Sprintf("%d is above %d", x, max))
		return 0
	}
	c.pos += n
	c.next()
	return x
}

// length reads the length of the next field, which has that many more bytes.
func (c *coder) length() (n int, ok bool) {
	if !c.expect(protowire.BytesType) {
		return 0, false
	}
	size, used := protowire.ConsumeVarint(c.buf[c.pos:c.end])
	switch {
	case used < 0:
		c.fail(protowire.ParseError(used))
		return 0, false
	case size > uint64(c.end-c.pos-used):
		c.fail("longer than its message")
		return 0, false
	}
	c.pos += used
	return int(size), true
}

// bytes reads the value of the next field, which stays part of the input.
func (c *coder) bytes() []byte {
	n, ok := c.length()
	if !ok {
		return nil
	}
	value := c.buf[c.pos : c.pos+n : c.pos+n]
	c.pos += n
	c.next()
	return value
}

// integer is a number, a duration or a time. A negative one takes ten bytes.
func integer[T ~uint8 | ~uint32 | ~uint64 | ~int64](c *coder, num protowire.Number, x *T) {
	switch {
	case !c.decoding:
		if *x != 0 {
			c.buf = protowire.AppendVarint(protowire.AppendTag(c.buf, num, protowire.VarintType), uint64(*x))
		}
	case c.at(num):
		*x = T(c.varint(uint64(^T(0))))
	}
}

// enum is a value between 0 and last. A higher one was added by a newer lockd.
func enum[T ~uint8](c *coder, num protowire.Number, x *T, last T) {
	integer(c, num, x)
	if c.decoding && *x > last {
		c.failWith(fmt.Errorf("%w: value %d of field %d", ErrNewer, *x, num))
	}
}

func boolean(c *coder, num protowire.Number, x *bool) {
	value := uint8(protowire.EncodeBool(*x))
	integer(c, num, &value)
	if c.decoding { // others may read what is encoded
		*x = value != 0
	}
}

func text[T ~string](c *coder, num protowire.Number, x *T) {
	switch {
	case !c.decoding:
		if *x != "" {
			c.buf = protowire.AppendString(protowire.AppendTag(c.buf, num, protowire.BytesType), string(*x))
		}
	case c.at(num):
		*x = T(c.bytes())
	}
}

// recentTexts has the last texts that sharedText has decoded.
type recentTexts struct {
	texts [8]string
	next  int
}

// sharedText is a text that many commands of an entry, or records of a snapshot, have in common: a
// user, an address. They share one copy, which saves time and the memory of each hold.
func sharedText[T ~string](c *coder, num protowire.Number, x *T) {
	if c.recent == nil || !c.at(num) {
		text(c, num, x)
		return
	}
	b, r := c.bytes(), c.recent
	for i := range r.texts {
		if r.texts[i] == string(b) {
			*x = T(r.texts[i])
			return
		}
	}
	*x = T(b)
	r.texts[r.next], r.next = string(*x), (r.next+1)%len(r.texts)
}

// message is a message that is left out if all its fields are zero.
func message[T any](c *coder, num protowire.Number, x *T, fields func(*coder, *T)) {
	if c.decoding {
		if c.at(num) {
			element(c, num, x, fields)
		}
		return
	}
	before := len(c.buf)
	if element(c, num, x, fields) == 0 {
		c.buf = c.buf[:before]
	}
}

// pointer is a message that is left out if *x is nil.
func pointer[T any](c *coder, num protowire.Number, x **T, fields func(*coder, *T)) {
	if c.decoding && c.at(num) {
		*x = new(T)
	}
	if *x != nil {
		element(c, num, *x, fields)
	}
}

// messages is a list of messages.
func messages[T any](c *coder, num protowire.Number, xs *[]T, fields func(*coder, *T)) {
	repeated(c, num, xs, func(x *T) { element(c, num, x, fields) })
}

// texts is a list of strings.
func texts(c *coder, num protowire.Number, xs *[]string) {
	repeated(c, num, xs, func(x *string) {
		if c.decoding {
			*x = string(c.bytes())
		} else {
			c.buf = protowire.AppendString(protowire.AppendTag(c.buf, num, protowire.BytesType), *x)
		}
	})
}

// integers is a list of numbers.
func integers(c *coder, num protowire.Number, xs *[]uint64) {
	repeated(c, num, xs, func(x *uint64) {
		if c.decoding {
			*x = c.varint(math.MaxUint64)
		} else {
			c.buf = protowire.AppendVarint(protowire.AppendTag(c.buf, num, protowire.VarintType), *x)
		}
	})
}

// encodedMessages is a list of messages that are already, or still, encoded. Decoded
// ones are part of the input.
func encodedMessages(c *coder, num protowire.Number, xs *[][]byte) {
	repeated(c, num, xs, func(x *[]byte) {
		if c.decoding {
			*x = c.bytes()
		} else {
			c.buf = protowire.AppendBytes(protowire.AppendTag(c.buf, num, protowire.BytesType), *x)
		}
	})
}

// encodedMessage is a message like those of encodedMessages. It is left out if *x is empty.
func encodedMessage(c *coder, num protowire.Number, x *[]byte) {
	switch {
	case !c.decoding:
		if len(*x) > 0 {
			c.buf = protowire.AppendBytes(protowire.AppendTag(c.buf, num, protowire.BytesType), *x)
		}
	case c.at(num):
		*x = c.bytes()
	}
}

// repeated calls each for every element of xs. Decoding, it appends an element for each
// field num that follows.
func repeated[T any](c *coder, num protowire.Number, xs *[]T, each func(*T)) {
	if !c.decoding {
		for i := range *xs {
			each(&(*xs)[i])
		}
		return
	}
	for c.at(num) {
		var zero T
		*xs = append(*xs, zero)
		each(&(*xs)[len(*xs)-1])
	}
}

// element encodes x as field num, or decodes the next field into x. It returns the length
// of the encoded message.
func element[T any](c *coder, num protowire.Number, x *T, fields func(*coder, *T)) int {
	if c.decoding {
		if n, ok := c.length(); ok {
			decodeBody(c, n, x, fields)
			c.next()
		}
		return 0
	}
	c.buf = append(protowire.AppendTag(c.buf, num, protowire.BytesType), 0) // most lengths take one byte
	start := len(c.buf)
	fields(c, x)
	n := len(c.buf) - start
	if n < 0x80 {
		c.buf[start-1] = byte(n)
		return n
	}
	var length [10]byte
	c.buf = slices.Replace(c.buf, start-1, start, protowire.AppendVarint(length[:0], uint64(n))...)
	return n
}
