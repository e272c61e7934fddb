package policy

// SplitRates returns the rates that semicolons or commas separate, without checking them. A comma between
// two digits belongs to a number, as in "1,000,000/day": a rate never ends in a digit.
//
// Like [strings.SplitN], it returns at most n parts, of which the last has the rest of the text.
func SplitRates(text string, n int) []string {
	isDigitAt := func(i int) bool { return i >= 0 && i < len(text) && '0' <= text[i] && text[i] <= '9' }
	var rates []string
	start := 0
	for i, c := range text {
		if len(rates) == n-1 {
			break
		}
		inNumber := isDigitAt(i-1) && isDigitAt(i+1)
		if c == ';' || (c == ',' && !inNumber) {
			rates = append(rates, text[start:i])
			start = i + 1
		}
	}
	return append(rates, text[start:])
}
