package readmodel

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"lockd/api"
	"lockd/gate"
)

func (t *tableReader) breaks(q *Query) (page api.BreakList) {
	page.Breaks, page.Next = t.endings(q, slices.Collect(t.view.AllBreaks()))
	return page
}

func (t *tableReader) losses(q *Query) (page api.LossList) {
	all := slices.AppendSeq(slices.Collect(t.view.AllBreaks()), t.view.AllExpiries())
	slices.SortFunc(all, func(a, b *gate.Ending) int { return cmp.Compare(a.Order, b.Order) })
	page.Losses, page.Next = t.endings(q, all)
	return page
}

// endings returns a page of all, which is oldest first, beginning with the newest.
func (t *tableReader) endings(q *Query, all []*gate.Ending) (page []api.Break, next string) {
	last, matches := q.Number, matcher(q.Search)
	for _, e := range slices.Backward(all) {
		if last != 0 && e.Order >= last || !strings.HasPrefix(e.Name.Text, q.Text) || !t.rules.Sees(e.Name, e.Scope) {
			continue
		}
		holder := Client(e.Client)
		texts := []string{e.Name.Text, e.Run, e.User.Name(), e.Reason, holder.Name, holder.Host}
		isFound := matches(e.Name, e.Owner(), e.Client, e.Reason, "")
		if by := e.By; by != nil {
			texts = append(texts, by.Reason, by.Caller.User.Name(), by.Client.Name, by.Client.Host)
			isFound = isFound || matches(gate.Name{}, gate.Owner{User: by.Caller.User}, &by.Client, by.Reason, "")
		}
		if !isFound {
			continue
		}
		if len(page) == q.Limit || t.isFull() {
			return page, strconv.FormatUint(last, 10)
		}
		lost := api.Break{Ending: ending(e), Unblocked: e.IsUnblocking()}
		lost.Key, lost.Ref = keyAndRef(e.Name)
		t.countBytes(texts...)
		page, last = append(page, lost), e.Order
	}
	return page, ""
}
