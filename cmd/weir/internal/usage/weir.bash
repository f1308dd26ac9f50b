# Completion of weir for bash 4 and later. `weir completion --help` says where to put it.

_weir() {
	# Bash splits --flag=value and host:port into several words: join them again.
	local line=${COMP_LINE:0:COMP_POINT} words=() i word
	for ((i = 0; i <= COMP_CWORD; i++)); do
		word=${COMP_WORDS[i]}
		if ((i == 0)) || [[ $line == [[:space:]]* ]]; then
			line=${line#"${line%%[![:space:]]*}"}
			words+=("")
		fi
		words[${#words[@]} - 1]+=${line:0:${#word}}
		line=${line:${#word}}
	done

	# Readline replaces only $2, the end of the last word.
	local answer kept=${words[${#words[@]} - 1]%"$2"}
	answer=$("${1/#\~\//$HOME/}" __complete "${words[@]:1}" 2>/dev/null) || return
	COMPREPLY=()
	case ${answer%%$'\n'*} in
	files) compopt -o default ;;
	dirs) compopt -o dirnames ;;
	words)
		while IFS=$'\t' read -r word i; do
			[[ -n $word ]] && COMPREPLY+=("${word#"$kept"}")
		done <<<"${answer#words}"
		;;
	esac
	return 0
}

complete -F _weir weir
