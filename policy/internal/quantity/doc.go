// Package quantity parses counts, amounts of money and prices as people write them, and totals prices.
//
// An amount is a whole number of millionths of its currency. A price may be finer, so it is a
// rational number of millionths. [Sum] and [FineSum] add exact products and round up once. Nothing
// here uses floating point.
//
// The parsers accept suffixes, thousands separators and currency signs, but refuse a number with two
// readings, such as 1,500. Their errors do not name a field.
package quantity
