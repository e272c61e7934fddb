package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// kind is the type of a setting.
type kind uint8

const (
	group kind = iota // settings by name
	list
	text
	number // whole and not negative
	boolean
	duration
	ratio    // from 0 to 1
	amount   // of money
	priceMap // amounts by the name of a cost
)

// schema describes a setting, and is derived from its Go type. The yaml tag gives the
// name. The tag secret:"true" marks a setting that is never shown. The tag short:"NAME"
// marks a group that may be written as the bare value of its setting NAME.
type schema struct {
	kind   kind
	secret bool
	about  string             // the key in fields, TYPE.NAME; list elements inherit it
	doc    about              // the entry in fields; list elements inherit it
	field  []int              // of a setting: its index in the struct of its group
	elem   *schema            // of a list or a priceMap
	goType string             // of a group: the name of its struct
	short  string             // of a group: the name of the setting that may be written alone
	names  []string           // of a group, in the order of its struct
	fields map[string]*schema // of a group
}

var (
	durationType = reflect.TypeFor[time.Duration]()
	root         = schemaOf(reflect.TypeFor[Config]())
)

func schemaOf(t reflect.Type) *schema {
	switch {
	case t == durationType:
		return &schema{kind: duration}
	case t == reflect.TypeFor[map[string]policy.Amount]():
		return &schema{kind: priceMap, elem: &schema{kind: amount}}
	case t.Kind() == reflect.Pointer:
		return schemaOf(t.Elem())
	case t.Kind() == reflect.Slice:
		return &schema{kind: list, elem: schemaOf(t.Elem())}
	case t.Kind() == reflect.String:
		return &schema{kind: text}
	case t.Kind() == reflect.Bool:
		return &schema{kind: boolean}
	case t.Kind() == reflect.Int, t.Kind() == reflect.Int64:
		return &schema{kind: number}
	case t.Kind() == reflect.Float64:
		return &schema{kind: ratio}
	case t.Kind() != reflect.Struct:
		panic(fmt.Sprintf("config: no setting can be of type %v", t)) // a mistake in config.go
	}
	s := &schema{kind: group, goType: t.Name(), fields: make(map[string]*schema)}
	for field := range t.Fields() {
		if !field.IsExported() || field.Tag.Get("yaml") == "-" {
			continue
		}
		if field.Anonymous { // its settings are inlined
			within := schemaOf(field.Type)
			s.names = append(s.names, within.names...)
			for name, of := range within.fields {
				of.field = slices.Concat(field.Index, of.field)
				s.fields[name] = of
			}
			continue
		}
		name, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		of := schemaOf(field.Type)
		of.about = t.Name() + "." + name
		of.short = field.Tag.Get("short")
		of.secret = field.Tag.Get("secret") == "true"
		of.doc = fields[of.about]
		of.field = field.Index
		if of.elem != nil {
			of.elem.about = of.about
			of.elem.doc = of.doc
			of.elem.secret = of.secret
		}
		s.names = append(s.names, name)
		s.fields[name] = of
	}
	return s
}

// setting is a setting that a variable or a flag can set.
type setting struct {
	path string // dotted
	*schema
	index []int // of the field in a Config, for reflect
}

// settings returns all settings in the order of the file, except lists of groups, which
// only a file can set.
func settings() []setting {
	var all []setting
	var walk func(s *schema, path string, index []int)
	walk = func(s *schema, path string, index []int) {
		for i, name := range s.names {
			field := setting{path: path + name, schema: s.fields[name], index: append(index[:len(index):len(index)], i)}
			switch {
			case field.kind == group:
				walk(field.schema, field.path+".", field.index)
			case field.kind != list || field.elem.kind != group:
				all = append(all, field)
			}
		}
	}
	walk(root, "", nil)
	return all
}
