#compdef weir
# Completion of weir for zsh. `weir completion --help` says where to put it.

_weir() {
	local -a answer candidates
	local line
	answer=("${(@f)$(${~words[1]} __complete "${(@Q)words[2,CURRENT-1]}" "$PREFIX" 2>/dev/null)}")
	case $answer[1] in
	files) compset -P 1 '--*='; _files ;;
	dirs) compset -P 1 '--*='; _files -/ ;;
	words)
		for line in "${(@)answer[2,-1]}"; do
			candidates+=("${${line/$'\t'/:}%:}")
		done
		_describe weir candidates
		;;
	esac
}

if [[ $funcstack[1] == _weir ]]; then
	_weir "$@" # loaded from fpath
else
	compdef _weir weir
fi
