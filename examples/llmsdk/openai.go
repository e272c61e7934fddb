package main

import (
	"context"
	"fmt"

	"github.com/openai/openai-go/v4"
	"github.com/openai/openai-go/v4/option"
	"github.com/openai/openai-go/v4/responses"

	"github.com/murmurate/murmurate/policy"
)

var gpt = openai.NewClient(
	option.WithBaseURL(providerURL+"/v1"),
	option.WithAPIKey("unused"),
	option.WithUnsafeAllowHTTP(), // only for the mock provider, which serves plain HTTP on loopback
)

func chatParams(j job) openai.ChatCompletionNewParams {
	return openai.ChatCompletionNewParams{
		Model:               j.model,
		MaxCompletionTokens: openai.Int(maxTokens),
		Messages:            []openai.ChatCompletionMessageParamUnion{openai.SystemMessage(system), openai.UserMessage(j.prompt)},
	}
}

func createChat(ctx context.Context, j job) (policy.Settlement, error) {
	completion, err := gpt.Chat.Completions.New(ctx, chatParams(j))
	if err != nil {
		return policy.Settlement{}, err
	}
	return policy.Settlement{Usage: []byte(completion.Usage.RawJSON()), Model: completion.Model}, nil
}

func streamChat(ctx context.Context, j job) (policy.Settlement, error) {
	params := chatParams(j)
	params.StreamOptions.IncludeUsage = openai.Bool(true)
	stream := gpt.Chat.Completions.NewStreaming(ctx, params)
	defer func() { _ = stream.Close() }()
	var chunk openai.ChatCompletionChunk // the last one has the usage
	for stream.Next() {
		chunk = stream.Current()
		for _, choice := range chunk.Choices {
			fmt.Print(choice.Delta.Content)
		}
	}
	return policy.Settlement{Usage: []byte(chunk.Usage.RawJSON()), Model: chunk.Model}, stream.Err()
}

func responseParams(j job) responses.ResponseNewParams {
	return responses.ResponseNewParams{
		Model:           j.model,
		MaxOutputTokens: openai.Int(maxTokens),
		Reasoning:       openai.ReasoningParam{Effort: openai.ReasoningEffortLow},
		Instructions:    openai.String(system),
		Input:           responses.ResponseNewParamsInputUnion{OfString: openai.String(j.prompt)},
	}
}

func createResponse(ctx context.Context, j job) (policy.Settlement, error) {
	response, err := gpt.Responses.New(ctx, responseParams(j))
	if err != nil {
		return policy.Settlement{}, err
	}
	return policy.Settlement{Usage: []byte(response.Usage.RawJSON()), Model: response.Model}, nil
}

func streamResponse(ctx context.Context, j job) (policy.Settlement, error) {
	stream := gpt.Responses.NewStreaming(ctx, responseParams(j))
	defer func() { _ = stream.Close() }()
	var response responses.Response // that of the last event has the usage
	for stream.Next() {
		event := stream.Current()
		if event.Type == "response.output_text.delta" {
			fmt.Print(event.AsResponseOutputTextDelta().Delta)
		}
		response = event.Response
	}
	return policy.Settlement{Usage: []byte(response.Usage.RawJSON()), Model: response.Model}, stream.Err()
}
