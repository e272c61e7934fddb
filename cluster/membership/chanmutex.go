package membership

// chanMutex is a mutex that may be held while waiting for a timer. Under testing/synctest a
// sync.Mutex may not, because virtual time stands still while a goroutine waits for one.
type chanMutex chan struct{}

func newChanMutex() chanMutex { return make(chanMutex, 1) }

func (t chanMutex) Lock() { t <- struct{}{} }

func (t chanMutex) Unlock() { <-t }
