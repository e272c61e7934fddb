package api

import (
	"fmt"
	"go/types"
	"slices"
	"strings"
)

// aliasPrefix begins the description of a further name of a type.
const aliasPrefix = "type = "

// nodeInterfaces take a node, or a type that embeds one. Programs do not implement them, so they may gain methods.
var nodeInterfaces = []string{"httpapi.Node", "httpapi.Overrides"}

// describer spells types without the names of parameters, and without the packages that declare them.
type describer struct {
	*api
	// mentioned has the types of this module that it has spelled.
	mentioned []string
}

// describe returns all that a program can rely on about a name, and the types that this mentions.
func (a *api) describe(name string) (description string, mentioned []string) {
	d := describer{api: a}
	description = d.object(name)

	// A field or a method is of no use without its type.
	if owner, _, _ := strings.CutLast(name, "."); a.objects[owner] != nil {
		d.mentioned = append(d.mentioned, owner)
	}
	return description, d.mentioned
}

func (d *describer) object(name string) string {
	switch object := d.objects[name].(type) {
	case *types.Const:
		return fmt.Sprintf("const %s = %s", d.spell(object.Type()), object.Val().ExactString())
	case *types.Var:
		if object.IsField() {
			return "field " + d.spell(object.Type())
		}
		return "var " + d.spell(object.Type())
	case *types.Func:
		return d.function(name, object)
	default:
		return d.typeName(name, object)
	}
}

func (d *describer) function(name string, f *types.Func) string {
	signature := d.signature(f.Signature())
	if f.Signature().Recv() == nil {
		return "func" + signature
	}

	owner, _, _ := strings.CutLast(name, ".")
	if types.NewMethodSet(d.objects[owner].Type()).Lookup(nil, f.Name()) == nil {
		return "pointer method" + signature
	}
	return "method" + signature
}

func (d *describer) typeName(name string, object types.Object) string {
	if d.typeNames[declaredType(object)] != name {
		return aliasPrefix + d.spell(object.Type())
	}

	underlying := object.Type().Underlying()
	if slices.Contains(nodeInterfaces, name) {
		node := types.NewPointer(d.objects["murmurate.Node"].Type())
		return fmt.Sprint("type interface, implemented by *murmurate.Node: ", types.AssignableTo(node, underlying))
	}
	if _, isStruct := underlying.(*types.Struct); isStruct {
		return "type struct" // it may gain fields, so each has a line of its own
	}
	return "type " + d.spell(underlying)
}

func (d *describer) spell(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		return d.named(t)
	case *types.Pointer:
		return "*" + d.spell(t.Elem())
	case *types.Slice:
		return "[]" + d.spell(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), d.spell(t.Elem()))
	case *types.Map:
		return fmt.Sprintf("map[%s]%s", d.spell(t.Key()), d.spell(t.Elem()))
	case *types.Chan:
		directions := map[types.ChanDir]string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}
		return directions[t.Dir()] + d.spell(t.Elem())
	case *types.Signature:
		return "func" + d.signature(t)
	case *types.Interface:
		// A further method would break the types that implement it, so the description has them all.
		var methods []string
		for method := range t.Methods() {
			methods = append(methods, method.Name()+d.signature(method.Signature()))
		}
		return "interface{" + strings.Join(methods, "; ") + "}"
	default:
		return types.TypeString(t, (*types.Package).Name)
	}
}

func (d *describer) named(t *types.Named) string {
	declared := t.Obj()
	name := declared.Name()
	switch {
	case isOurs(declared):
		if d.typeNames[declared] == "" {
			d.addType("internal."+name, declared)
		}
		name = d.typeNames[declared]
		d.mentioned = append(d.mentioned, name)
	case declared.Pkg() != nil:
		name = declared.Pkg().Name() + "." + name
	}

	var arguments []string
	for argument := range t.TypeArgs().Types() {
		arguments = append(arguments, d.spell(argument))
	}
	if len(arguments) > 0 {
		name += "[" + strings.Join(arguments, ", ") + "]"
	}
	return name
}

func (d *describer) signature(s *types.Signature) string {
	parameters := d.list(s.Params())
	if s.Variadic() {
		last := &parameters[len(parameters)-1]
		*last = "..." + strings.TrimPrefix(*last, "[]")
	}
	text := "(" + strings.Join(parameters, ", ") + ")"

	switch results := d.list(s.Results()); len(results) {
	case 0:
		return text
	case 1:
		return text + " " + results[0]
	default:
		return text + " (" + strings.Join(results, ", ") + ")"
	}
}

func (d *describer) list(tuple *types.Tuple) (spelled []string) {
	for variable := range tuple.Variables() {
		spelled = append(spelled, d.spell(variable.Type()))
	}
	return spelled
}
