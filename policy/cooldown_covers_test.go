package policy

import (
	"testing"
	"time"
)

func TestCooldownCovers(t *testing.T) {
	t.Parallel()
	p := budgetPolicy(t)
	p.Match = Match{Path: "/site/.env", Method: []string{"POST"}}
	p.RequireKey = true
	p.Exempt = []Exemption{{Path: "/site/health"}}
	p.Overrides = []Override{{Key: "free", Unlimited: true}, {Key: "blocked", Blocked: true}}
	p.Cooldown = Cooldown{For: time.Minute, Then: &[]time.Duration{time.Hour}, Covers: &Match{Path: "/site/**"}}
	s := validSet(t, p)
	(*p.Cooldown.Then)[0] = 0

	v := attrValues("team=a model=small")
	v.RequestMethod = "POST"
	v.RequestPath = "/site/.env"
	counted := applyOnly(t, s, Request{Attributes: v}, MatchOptions{})
	if c := counted.Charges(nil)[0]; c.CooldownOnly || c.Escalation.Then[0] != time.Hour || c.Escalation.ForgetAfter != 24*time.Hour {
		t.Errorf("%+v, %+v", c, c.Escalation)
	}
	for request, want := range map[[2]string]bool{
		{"/site/a", "a"}: true, {"/site/.env", "a"}: true, {"/other", "a"}: false, {"/site/health", "a"}: false,
		{"/site/a", ""}: false, {"/site/a", "free"}: false, {"/site/a", "blocked"}: false,
	} {
		v := attrValues("team=" + request[1])
		v.RequestMethod = "GET"
		v.RequestPath = request[0]
		applied, err := s.Match(nil, v, MatchOptions{Cost: 5})
		if err != nil || (len(applied) == 1) != want || s.Explain(v, MatchOptions{})[0].Applied.CooldownOnly != want {
			t.Errorf("%v: %+v, %v", request, applied, err)
		}
		for _, a := range applied {
			if c := a.Charges(nil)[0]; a.Key != counted.Key || !c.CooldownOnly || c.Cost != 0 {
				t.Errorf("%v: %+v for %s", request, c, a.Key)
			}
		}
	}
}
