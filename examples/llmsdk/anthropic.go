package main

import (
	"context"
	"fmt"

	"github.com/anthropics/anthropic-sdk-go/v2"
	"github.com/anthropics/anthropic-sdk-go/v2/option"

	"github.com/murmurate/murmurate/policy"
)

var claude = anthropic.NewClient(option.WithoutEnvironmentDefaults(), option.WithBaseURL(providerURL), option.WithAPIKey("unused"))

func messageParams(j job) anthropic.MessageNewParams {
	return anthropic.MessageNewParams{
		Model:     j.model,
		MaxTokens: maxTokens,
		System:    []anthropic.TextBlockParam{{Text: system, CacheControl: anthropic.NewCacheControlEphemeralParam()}},
		Messages:  []anthropic.MessageParam{anthropic.NewUserMessage(anthropic.NewTextBlock(j.prompt))},
	}
}

func createMessage(ctx context.Context, j job) (policy.Settlement, error) {
	message, err := claude.Messages.New(ctx, messageParams(j))
	if err != nil {
		return policy.Settlement{}, err
	}
	return policy.Settlement{Usage: []byte(message.Usage.RawJSON()), Model: message.Model}, nil
}

func streamMessage(ctx context.Context, j job) (policy.Settlement, error) {
	stream := claude.Messages.NewStreaming(ctx, messageParams(j))
	defer func() { _ = stream.Close() }()
	var message anthropic.Message
	for stream.Next() {
		event := stream.Current()
		fmt.Print(event.Delta.Text)
		if err := message.Accumulate(event); err != nil {
			return policy.Settlement{}, err
		}
	}
	if err := stream.Err(); err != nil {
		return policy.Settlement{}, err
	}
	// Accumulate updates the message's JSON, but leaves Usage.RawJSON as it was in the first event.
	var final anthropic.Message
	err := final.UnmarshalJSON([]byte(message.RawJSON()))
	return policy.Settlement{Usage: []byte(final.Usage.RawJSON()), Model: final.Model}, err
}
