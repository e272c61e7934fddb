// Package topkeys finds the busiest and the most denied keys of a cluster in fixed memory.
//
// The node that receives a check passes it to [Recorder.RecordKey], which counts it in a
// sketch of checks and, if it was denied, in a sketch of denials. Once a minute each sketch
// is emptied into a short summary, and the summaries of the last hour are kept.
// [Recorder.Report] asks every member to merge those of a window, and merges the answers.
//
// The sketch is Space-Saving (Metwally, Agrawal and El Abbadi, 2005), split into small
// buckets so that a check takes one short scan under one of many locks. Every step keeps
// two invariants: a listed key's true count lies between Count and Count+Error, and no
// unlisted key has more than the summary's floor. They hold for any input. The size of the
// error also depends on fingerprints being spread evenly, which their keyed hash ensures.
//
// Nothing is stored on disk, so a node's counts end with its process.
package topkeys
