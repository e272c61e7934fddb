// Package fieldtest checks that an encoding carries every field of a type.
//
// A test starts from [Filled], which sets each field by reflection, and changes only what makes the value
// invalid. A field that is added to the type is then set too, and fails [Encoding.Check] until the
// encoding carries it, or the test gives a reason why it need not.
//
// A limiter.Limit inside another value counts as one field. Test the encodings of limits with [Limits].
package fieldtest
