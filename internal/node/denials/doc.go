// Package denials remembers recent denials by fingerprint, in bounded memory.
//
// The node that answers a check records its denial in a [History], along with the key's last denied [Call].
// [Gather] merges what all members know about a key, and [Erase] deletes that.
//
// A history is neither stored nor handed off, and a full one drops keys. So every answer says
// since when it is complete.
package denials
