package clustertypes

// HasEarlierRelease reports whether a live member, which may be a client, runs release 0.7.
func (v *View) HasEarlierRelease() bool {
	return v.Settings != nil && v.Settings.EarlierRelease != nil && v.Settings.EarlierRelease()
}
