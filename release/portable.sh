# Functions that give the same result with the tools of GNU, BusyBox and macOS.
#
# Users run build.sh and install.sh on their laptops. So both scripts, and every file that they source, must work with
# the Bash 3.2 of macOS and without GNU's options. They do not use "set -u", because Bash before 4.4 takes an empty
# array for an unset variable.

has() { command -v "$1" > /dev/null; }

# Writes a tar archive without extended attributes to the standard output. macOS puts such attributes on ordinary files,
# and Docker refuses an archive that has them. The tar of macOS stores them twice: in files named "._NAME", which the
# variable prevents, and in headers, which the option prevents. BusyBox lacks the option, and stores no attributes.
pack() { # TAR-ARGUMENT...
    local options=()
    if tar --no-xattrs --version &> /dev/null; then options=(--no-xattrs); fi
    COPYFILE_DISABLE=1 tar -cf - "${options[@]}" "$@"
}

# Prints the comment at the top of a script.
print_usage() { # SCRIPT
    sed -n '2,/^set /s/^# \{0,1\}//p' "$1"
}

# Prints the SHA-256 of the standard input.
sha256_of_input() {
    if has sha256sum; then sha256sum; else shasum -a 256; fi | cut -c 1-64
}

# Succeeds if the folder's file SHA256SUMS lists the file with the checksum that it has now.
matches_checksum() { # FOLDER NAME
    grep -qxF -- "$(sha256_of_input < "$1/$2")  $2" "$1/SHA256SUMS"
}

# The path does not have to exist yet.
absolute_path() { # PATH
    case $1 in
        /*) echo "$1" ;;
        *) echo "$PWD/$1" ;;
    esac
}

# GNU and macOS disagree about the arguments of sed's option for editing in place, so this function does without it.
edit_file() { # FILE SED-SCRIPT
    sed "$2" "$1" > "$1.edited" && mv "$1.edited" "$1"
}

contains() { # WORD LIST...
    local wanted=$1 word
    shift
    for word in "$@"; do
        [ "$word" != "$wanted" ] || return 0
    done
    return 1
}
