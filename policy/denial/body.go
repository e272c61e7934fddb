package denial

import (
	"errors"
	"fmt"
	"mime"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	// maxBodyBytes leaves room for a body and its headers in a gateway's 32 KiB buffer.
	maxBodyBytes        = 16 << 10
	maxContentTypeBytes = 128
)

// contentTypeOf returns the configured content type, or the one that body appears to have.
func contentTypeOf(body, configured string) (string, error) {
	if configured == "" {
		return detectContentType(body), nil
	}
	if len(configured) > maxContentTypeBytes {
		return "", fmt.Errorf("must be at most %d bytes, got %d", maxContentTypeBytes, len(configured))
	}
	mediaType, parameters, err := mime.ParseMediaType(configured)
	switch charset := parameters["charset"]; {
	case err != nil || !strings.Contains(mediaType, "/") || strings.Contains(mediaType, "*") ||
		strings.Contains(configured, "{{") || strings.ContainsFunc(configured, notPrintableASCII):
		return "", fmt.Errorf("must be a media type such as application/json or text/html, got %q", configured)
	case charset != "" && !strings.EqualFold(charset, "utf-8"):
		return "", fmt.Errorf("the body is sent as UTF-8: write charset=utf-8, not %q", charset)
	case body == "" && !isJSON(configured):
		return "", errors.New("needs a body; the default body is JSON")
	}
	return configured, nil
}

func detectContentType(body string) string {
	start := strings.TrimSpace(body)
	switch {
	case body == "":
		return ""
	case strings.HasPrefix(start, "{") && !strings.HasPrefix(start, "{{"), strings.HasPrefix(start, "[") && isValidJSON(start):
		return "application/json"
	case strings.HasPrefix(start, "<?xml"):
		return "application/xml"
	case strings.HasPrefix(start, "<"):
		return "text/html; charset=utf-8"
	}
	return "text/plain; charset=utf-8"
}

func isValidJSON(body string) bool {
	_, err := compileBody(body, "application/json")
	return err == nil
}

func isJSON(contentType string) bool {
	mediaType, _, _ := mime.ParseMediaType(contentType)
	return strings.HasSuffix(mediaType, "/json") || strings.HasSuffix(mediaType, "+json")
}

// compileBody returns nil for an empty body.
func compileBody(body, contentType string) (template, error) {
	switch {
	case body == "":
		return nil, nil
	case len(body) > maxBodyBytes:
		return nil, fmt.Errorf("must be at most %d bytes, got %d", maxBodyBytes, len(body))
	case !utf8.ValidString(body):
		return nil, errors.New("must be UTF-8 text")
	}
	for _, c := range body {
		if unicode.IsControl(c) && c != '\n' && c != '\r' && c != '\t' {
			return nil, fmt.Errorf("remove the control character %U; only tabs and line breaks are allowed", c)
		}
	}
	t, err := parse(body)
	if err != nil {
		return nil, err
	}
	if isJSON(contentType) {
		t, err = t.asJSON()
		if err != nil {
			return nil, fmt.Errorf("%w; a placeholder must be a whole value or inside a string, and other text needs content_type: text/plain", err)
		}
	}
	if n := t.longest(); n > maxBodyBytes {
		return nil, fmt.Errorf("can take %d bytes with its placeholders filled in; shorten it to %d", n, maxBodyBytes)
	}
	return t, nil
}
