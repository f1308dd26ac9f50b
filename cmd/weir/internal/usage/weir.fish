# Completion of weir for fish. `weir completion --help` says where to put it.

function __weir_complete
    set -l words (commandline -opc)
    set -l word (commandline -ct)
    set -l answer (command $words[1] __complete $words[2..-1] "$word" 2>/dev/null)
    set -l flag (string match -r -- '^--[^=]*=' "$word")
    set -l path (string replace -r -- '^--[^=]*=' '' "$word")
    switch "$answer[1]"
        case files
            string replace -r -- '^' "$flag" (__fish_complete_path "$path")
        case dirs
            string replace -r -- '^' "$flag" (__fish_complete_directories "$path")
        case words
            string join -- \n $answer[2..-1]
    end
end

complete -c weir -f -a '(__weir_complete)'
