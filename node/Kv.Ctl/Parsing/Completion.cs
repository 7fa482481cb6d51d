namespace Kv.Ctl.Parsing;

/// <summary>Shell completion for etcdctl and etcdutl. A script passes the words before the cursor to the program,
/// which prints everything that may follow; the shell filters that list.</summary>
public static class Completion
{
    /// <summary>The hidden command that the scripts call.</summary>
    public const string Request = "__suggest";

    /// <summary>Returns null for an unknown shell.</summary>
    public static string? Script(string program, string shell) => shell switch
    {
        "bash" => $$"""
            # bash completion for {{program}}
            _{{program}}() {
                local before
                read -ra before <<< "${COMP_LINE:0:(COMP_POINT-${#2})}"
                COMPREPLY=($(compgen -W "$("$1" {{Request}} "${before[@]:1}")" -- "$2"))
            }
            complete -o default -F _{{program}} {{program}}

            """,
        "zsh" => $$"""
            #compdef {{program}}
            _{{program}}() {
                compadd -- ${(f)"$($words[1] {{Request}} ${words[2,CURRENT-1]})"} || _files
            }
            compdef _{{program}} {{program}}
            if [[ $funcstack[1] == _{{program}} ]]; then _{{program}}; fi

            """,
        "fish" => $"""
            # fish completion for {program}
            complete -c {program} -a '({program} {Request} (commandline -opc)[2..])'

            """,
        "powershell" => $$"""
            # powershell completion for {{program}}
            Register-ArgumentCompleter -Native -CommandName {{program}} -ScriptBlock {
                param($word, $command, $cursor)
                $before = @($command.CommandElements | Select-Object -Skip 1 |
                    Where-Object { $_.Extent.EndOffset -lt $cursor } | ForEach-Object { "$_" })
                {{program}} {{Request}} @before | Where-Object { $_.StartsWith($word) }
            }

            """,
        _ => null,
    };
}
