// Package logsort puts the records of access logs in time order, in bounded memory.
//
// A [Sorter] encodes the wanted fields of each record into a buffer. A full buffer is
// sorted and appended to a temporary file as one run, while the next buffer fills.
// [Sorter.Each] merges the runs. Logs that fit in one buffer need no file.
//
// Logs are personal data, so only the file's owner can open it, and the operating
// system deletes it when the process ends, however it ends.
package logsort
