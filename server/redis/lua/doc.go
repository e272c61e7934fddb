// Package lua runs Lua scripts as Redis does.
//
// Applications do not need this package, and its names can change in any release.
//
// gopher-lua parses and compiles a script, and runs its control flow, variables and calls. Its
// operators, tables and libraries differ from those of Lua 5.1 and can use unbounded time and
// memory, so [Compile] first rewrites each operator as a call to a function of this package.
// Those functions and the libraries charge their work to the budget of the run.
//
// The globals and libraries are read-only, as in Redis. All runs therefore share one copy of them,
// and a name such as redis.call is resolved when the script is compiled.
//
// docs/reference/redis.md#scripts lists the limits and the differences from Redis.
package lua
