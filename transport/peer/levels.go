package peer

import (
	"fmt"

	"lockd/internal/memberid"
)

// A build below Config.MinLevel cannot run beside this one. Only a hello states a level, so the port learns of
// such a member when that calls, which a member does each second while another one is missing.

// refuseLevel is refuse for the level that a caller knows.
func (p *Peer) refuseLevel(id string, maxLevel uint32) (refusal, reason string) {
	if reached := p.config.Membership.Level(); maxLevel < reached {
		return refusedLevel, fmt.Sprintf("the cluster has finished the upgrade to level %d, and %s knows level %d; "+
			"install the version that the others run", reached, id, maxLevel)
	}
	// refusedLevel makes the caller exit. One upgraded node would then stop the majority that is still serving.
	return refusedVersion, p.upgradeStep(id, maxLevel)
}

func (p *Peer) upgradeStep(id string, maxLevel uint32) string {
	return fmt.Sprintf("%s knows only level %d, and %s needs level %d; stop all nodes, upgrade them together, "+
		"and start them again", memberid.Name(id), maxLevel, memberid.Name(p.config.ID), p.config.MinLevel)
}

// noteLevel records the level that a member has stated. If that is too low, it closes the other connections with
// the member, which this node may have opened before it knew.
func (p *Peer) noteLevel(from *memberConn, maxLevel uint32) {
	id := from.caller.ID
	var others []*memberConn
	p.mu.Lock()
	if maxLevel >= p.config.MinLevel {
		delete(p.tooOld, id)
	} else {
		p.tooOld[id] = maxLevel
		for conn := range p.conns {
			if conn.caller.ID == id && conn != from {
				others = append(others, conn)
			}
		}
	}
	p.mu.Unlock()
	for _, conn := range others {
		_ = conn.Close()
	}
}

// checkLevel returns an error that wraps ErrOtherVersion if a member has last stated a level below Config.MinLevel.
func (p *Peer) checkLevel(id string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if maxLevel, isTooOld := p.tooOld[id]; isTooOld {
		return fmt.Errorf("%w: %s", ErrOtherVersion, p.upgradeStep(id, maxLevel))
	}
	return nil
}
