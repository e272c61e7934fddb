// Package safefile syncs files and directories, and replaces files safely.
//
// [Write] and [File] replace a file so that a crash or an error leaves either the old content or
// all of the new content. The new content goes into a draft with mode 0600, which is synced and
// then renamed. A crash can leave the draft behind.
//
// They do not sync the directory, so a power failure can still undo the rename. A caller
// that must rule this out calls [SyncDir] afterwards. That step is separate because its failure
// means something different: the file has been replaced already.
package safefile
