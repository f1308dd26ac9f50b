package main

import (
	"bytes"
	"cmp"
	"fmt"
	"go/constant"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A renderer writes the uses of one package's exported names.
type renderer struct {
	pkg     *types.Package
	imports map[string]bool
	aliases map[string]string // the package's exported aliases, by the type that they stand for
	body    bytes.Buffer
}

// render returns a test file that uses every exported name of pkg.
func render(pkg *types.Package, commit string) []byte {
	r := &renderer{pkg: pkg, imports: map[string]bool{pkg.Path(): true}, aliases: map[string]string{}}
	for _, name := range pkg.Scope().Names() {
		if alias, ok := pkg.Scope().Lookup(name).Type().(*types.Alias); ok && alias.Obj().Pkg() == pkg && alias.Obj().Exported() {
			r.aliases[alias.Rhs().String()] = pkg.Name() + "." + alias.Obj().Name()
		}
	}
	for _, name := range pkg.Scope().Names() {
		if obj := pkg.Scope().Lookup(name); obj.Exported() {
			r.object(obj)
		}
	}
	out := record{commits: []string{commit}, uses: []string{r.body.String()}}
	for _, path := range slices.Sorted(maps.Keys(r.imports)) {
		out.imports = append(out.imports, strconv.Quote(path))
	}
	return out.source()
}

func (r *renderer) printf(format string, args ...any) { fmt.Fprintf(&r.body, format, args...) }

// object writes what holds one name: that it is there, and of its type.
func (r *renderer) object(obj types.Object) {
	name := r.pkg.Name() + "." + obj.Name()
	switch obj := obj.(type) {
	case *types.Const:
		r.constant(name, obj)
	case *types.Var:
		r.use(types.NewPointer(obj.Type()), "&"+name)
	case *types.Func:
		r.use(signature(obj.Signature()), name)
	case *types.TypeName:
		t := obj.Type()
		if generic, ok := t.(*types.Named); ok && generic.TypeParams().Len() > 0 {
			t = withInts(generic)
			name = r.typ(t)
		}
		r.typeName(name, t)
	}
}

// withInts instantiates a generic type with int for each parameter. If a constraint forbids that, the test does not compile.
func withInts(generic *types.Named) types.Type {
	ints := slices.Repeat([]types.Type{types.Typ[types.Int]}, generic.TypeParams().Len())
	t, _ := types.Instantiate(nil, generic, ints, false) // only validation returns an error
	return t
}

// use holds a value and its type. If this package cannot name the type, it holds only the value.
func (r *renderer) use(t types.Type, value string) {
	if r.canName(t) {
		r.printf("var _ %s = %s\n", r.typ(t), value)
	} else {
		r.printf("var _ = %s\n", value)
	}
}

// constant holds type and value: two keys of a map literal must not be equal.
func (r *renderer) constant(name string, c *types.Const) {
	if b, ok := c.Type().(*types.Basic); !ok || b.Info()&types.IsUntyped == 0 {
		r.printf("const _ %s = %s\n", r.typ(c.Type()), name)
	}
	value := c.Val().ExactString()
	if c.Val().Kind() == constant.Float {
		value = "(" + value + ".0)" // a fraction, or a whole number that stays a float
	}
	r.printf("var _ = map[bool]int{false: 0, %s == %s: 1}\n", name, value)
}

// typeName holds a type: its methods, and what can be done with its values.
func (r *renderer) typeName(name string, t types.Type) {
	switch u := t.Underlying().(type) {
	case *types.Interface:
		// A program may call the methods, and may have a type that has no others.
		r.printf("var _ %s = %s(nil)\nvar _ %s = (%s)(nil)\n", r.typ(u), name, name, r.typ(u))
		return
	case *types.Struct:
		r.fields(name, u)
	default:
		r.printf("func _(v *%s) *%s { return (*%s)(v) }\n\n", r.typ(u), name, name)
	}
	if types.Comparable(t) {
		r.printf("var _ map[%s]int\n", name)
	}
	r.methods(name, t)
}

// fields reads each exported field by its address, which tells its exact type, and names it in a literal.
func (r *renderer) fields(name string, s *types.Struct) {
	var literal []string
	for f := range s.Fields() {
		if f.Exported() {
			literal = append(literal, fmt.Sprintf("%[1]s: v.%[1]s", f.Name()))
		}
	}
	if len(literal) == 0 {
		r.printf("var _ %s\n", name)
		return
	}
	r.printf("func _(v *%s) {\n", name)
	r.read("&v", s)
	r.printf("_ = %s{%s}\n}\n", name, strings.Join(literal, ", "))
}

// read holds the exported fields of a value, and those of each field whose type has no name here.
func (r *renderer) read(value string, s *types.Struct) {
	for f := range s.Fields() {
		if !f.Exported() {
			continue
		}
		r.use(types.NewPointer(f.Type()), value+"."+f.Name())
		if inner, ok := f.Type().Underlying().(*types.Struct); ok && !r.canName(f.Type()) {
			r.read(value+"."+f.Name(), inner)
		}
	}
}

// methods holds the methods of t, and of *t, promoted ones among them.
func (r *renderer) methods(name string, t types.Type) {
	values := types.NewMethodSet(t)
	for sel := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		fn := sel.Obj()
		if !fn.Exported() {
			continue
		}
		recv := types.Type(types.NewPointer(t))
		if values.Lookup(fn.Pkg(), fn.Name()) != nil {
			recv = t
		}
		r.use(signature(fn.Type().(*types.Signature), types.NewParam(0, nil, "", recv)), fmt.Sprintf("(%s).%s", r.typ(recv), fn.Name()))
	}
}

// signature returns a function's type, with more parameters before its own. It leaves out their names,
// some of which the compiler made up.
func signature(sig *types.Signature, first ...*types.Var) types.Type {
	params := append(first, unnamed(sig.Params())...)
	return types.NewSignatureType(nil, nil, nil, types.NewTuple(params...), types.NewTuple(unnamed(sig.Results())...), sig.Variadic())
}

// unnamed returns parameters or results without their names.
func unnamed(vars *types.Tuple) (out []*types.Var) {
	for v := range vars.Variables() {
		out = append(out, types.NewParam(0, nil, "", v.Type()))
	}
	return out
}

// internal is a type that has no name outside, as typ first writes it.
var internal = regexp.MustCompile(module + `/(?:\w+/)*(\w+)\.(\w+)`)

// typ writes a type as this package names it. An internal type gets the name of its exported alias,
// or the one that it has in types_test.go. One that is closed to this package too keeps its path.
func (r *renderer) typ(t types.Type) string {
	s := types.TypeString(t, func(p *types.Package) string {
		if isInternal(p.Path()) {
			return p.Path()
		}
		r.imports[p.Path()] = true
		return p.Name()
	})
	return internal.ReplaceAllStringFunc(s, func(name string) string {
		if strings.HasPrefix(name, module+"/internal/") {
			return internal.ReplaceAllString(name, "$1$2")
		}
		return cmp.Or(r.aliases[name], name)
	})
}

// canName reports whether what typ writes compiles. It adds no imports.
func (r *renderer) canName(t types.Type) bool {
	trial := renderer{imports: map[string]bool{}, aliases: r.aliases}
	return !internal.MatchString(trial.typ(t))
}
