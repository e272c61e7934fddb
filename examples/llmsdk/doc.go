// Llmsdk sends a prompt with the OpenAI and Anthropic SDKs, and charges a team's budget for each
// call. It is a module of its own, so that Murmurate does not depend on the SDKs.
// See docs/guides/llm-budgets.md.
package main
