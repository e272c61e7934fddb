// Package ratelist splits a text that has several rates, such as "200 per day, 50 per hour".
//
// The Node.js and Python packages have the same rule. The cases in
// internal/web/routelimit/testdata/rates.json keep the three alike.
package ratelist
