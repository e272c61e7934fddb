package testkit

var AvoidDiskWaits = avoidDiskWaits
