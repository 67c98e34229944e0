package gate

import (
	"cmp"
	"encoding/binary"
	"time"

	"lockd/gate/internal/cowtree"
	"lockd/gate/internal/packed"
)

// The holds are in a packed.Store, and their large indexes contain packed.Refs. Two lookups of one hold
// may therefore return different pointers.

type holdStore = packed.Store[Hold]

// looseHolds is how many of the newest holds are not packed. Reading a packed one takes some allocations.
const looseHolds = 4096

var holdCodec = &packed.Codec[Hold]{Fits: (*Hold).isPlain, Pack: packHold, Unpack: unpackHold}

// isPlain reports whether the hold has only the fields that packHold writes. A hold with a slot or a timer
// is in an index of pointers anyway.
func (h *Hold) isPlain() bool {
	return h.Limit <= 1 && *h == Hold{
		Name: h.Name, Mode: h.Mode, Scope: h.Scope, Limit: h.Limit, User: h.User, Run: h.Run, Session: h.Session,
		Token: h.Token, At: h.At, Reason: h.Reason, Client: h.Client, Request: h.Request, Waited: h.Waited, sum: h.sum,
	}
}

func packHold(w *packed.Writer, h *Hold) {
	w.Number(uint64(h.Name.Kind) | uint64(h.Mode)<<2 | uint64(h.Scope)<<3 | uint64(h.Limit)<<4)
	w.Text(h.Name.Text)
	w.Number(h.Token)
	w.SharedText(h.Run)
	w.SharedText(string(h.User))
	w.Number(h.Session.Number)
	w.Number(h.Session.Nonce)
	w.Number(uint64(h.At))
	w.SharedText(h.Reason)
	w.Number(h.Request)
	w.Number(uint64(h.Waited))
	if h.Client == nil {
		w.Number(0)
		return
	}
	w.Number(uint64(h.Client.PID) + 1)
	w.SharedText(h.Client.Name)
	w.SharedText(h.Client.Host)
	w.SharedText(h.Client.Address)
}

func unpackHold(r packed.Reader, h *Hold) {
	small := r.Number()
	h.Name.Kind, h.Mode, h.Scope, h.Limit = Kind(small&3), Mode(small>>2&1), Scope(small>>3&1), uint32(small>>4)
	h.Name.Text, h.Token, h.Run, h.User = r.Text(), r.Number(), r.Text(), User(r.Text())
	h.Session = SessionID{r.Number(), r.Number()}
	h.At, h.Reason, h.Request = Wall(r.Number()), r.Text(), r.Number()
	h.Waited = time.Duration(r.Number())
	if pid := r.Number(); pid == 0 {
		h.Client = nil
	} else {
		if h.Client == nil {
			h.Client = new(Client)
		}
		*h.Client = Client{Name: r.Text(), Host: r.Text(), PID: uint32(pid - 1), Address: r.Text()}
	}
	if r.Copies { // a borrowed hold needs no hash
		h.setSum()
	}
}

// keysOf returns what the indexes order a hold by. It reads only the beginning of a packed hold.
func keysOf(holds *holdStore, ref packed.Ref) (_ runKey, token uint64) {
	h, r := holds.Find(ref)
	if h != nil {
		return runKey{h.Owner(), h.Name}, h.Token
	}
	name, token := Name{Kind(r.Number() & 3), r.Text()}, r.Number()
	return runKey{Owner{Run: r.Text(), User: User(r.Text())}, name}, token
}

// runEntry is a hold in state.holdsByRun.
type runEntry packed.Ref

func (e runEntry) record(holds *holdStore) *Hold { return holds.Get(packed.Ref(e)) }

func (e runEntry) key(holds *holdStore) runKey {
	k, _ := keysOf(holds, packed.Ref(e))
	return k
}

var holdsOfRun = &cowtree.Order[probe[runKey], runEntry]{
	Wide: true,
	Rank: func(p probe[runKey]) uint64 { return hashOwner(p.key.run) },
	Compare: func(e runEntry, p probe[runKey]) int {
		k := e.key(p.holds)
		if c := compareOwners(k.run, p.key.run); c != 0 {
			return c
		}
		return compareNames(k.name, p.key.name)
	},
}

// sessionEntry is a hold in state.holdsBySession.
type sessionEntry struct {
	ref   packed.Ref
	token uint64
}

func (e sessionEntry) record(holds *holdStore) *Hold { return holds.Get(e.ref) }

// key leaves out the session, which is the rank.
func (e sessionEntry) key(*holdStore) sessionKey { return sessionKey{number: e.token} }

var holdsOfSession = &cowtree.Order[probe[sessionKey], sessionEntry]{
	Wide:    true,
	Rank:    func(p probe[sessionKey]) uint64 { return p.key.session },
	Compare: func(e sessionEntry, p probe[sessionKey]) int { return cmp.Compare(e.token, p.key.number) },
}

// nameEntry is a hold in state.holds. It contains the beginning of the name, so that a search seldom
// needs the store.
type nameEntry struct {
	ref  packed.Ref
	head head
}

// head contains the bytes of a text from rankBytes to headEnd, and then the text's size, or headEnd+1 if
// it is longer. Texts of equal rank and different heads are in the order of their heads.
type head [2]uint64

const headEnd = rankBytes + 15

func headOf(text string) head {
	var b [16]byte
	copy(b[:15], text[min(len(text), rankBytes):])
	b[15] = byte(min(len(text), headEnd+1))
	return head{binary.BigEndian.Uint64(b[:]), binary.BigEndian.Uint64(b[8:])}
}

func (e nameEntry) record(holds *holdStore) *Hold { return holds.Get(e.ref) }

func (e nameEntry) key(holds *holdStore) indexKey {
	k, token := keysOf(holds, e.ref)
	return indexKey{k.name.Text, Place{Turn: token}}
}

var holdsOfName = &cowtree.Order[probe[indexKey], nameEntry]{
	Wide: true,
	Rank: rankOfText,
	Compare: func(e nameEntry, p probe[indexKey]) int {
		if other := headOf(p.key.text); other != e.head {
			return cmp.Or(cmp.Compare(e.head[0], other[0]), cmp.Compare(e.head[1], other[1]))
		}
		return e.key(p.holds).compare(p.key)
	},
}
