namespace Kv.Sandbox.Kubelet;

/// <summary>Gives a process a container-like file system without root, using user and mount namespaces. Volumes appear
/// at their mount paths. /etc/hosts lists the sandbox's pods and Services, so their DNS names work unchanged in flags,
/// certificates and peer URLs. Everything else is shared with the host: there is no isolation.</summary>
internal static class LaunchScript
{
    public const string FileName = "launch.sh";

    // Arguments: a scratch directory, the hosts file, a working directory, source and target pairs, "--", and the
    // command. The new root is a tmpfs with the host's entries bind-mounted into it. If a target is missing, its
    // nearest parent is replaced by a tmpfs of links to the original entries, so the host is never modified.
    private const string Text =
        """
        #!/bin/sh
        set -e
        scratch=$1 hosts=$2 workdir=$3
        shift 3
        mount --make-rprivate / 2>/dev/null || true
        mount -t tmpfs none "$scratch"
        root=$scratch/root
        mkdir -p "$root/.origin" "$root/.work"
        made=" / "
        count=0
        for entry in /* /.[!.]*; do
          if [ -L "$entry" ]; then cp -P "$entry" "$root$entry"
          elif [ -d "$entry" ]; then mkdir "$root$entry"; mount --rbind "$entry" "$root$entry"
          fi
        done
        mount --bind "$hosts" "$root/etc/hosts"

        # open PATH: turns links to what was there, on the way to a path, into what they stand for
        open() {
          IFS=/
          path=
          for name in ${1#/}; do
            path=$path/$name
            if [ -L "$root$path" ]; then
              origin=$(readlink "$root$path")
              case $origin in
                /.origin/*)
                  rm "$root$path"
                  if [ -d "$root$origin" ]; then mkdir "$root$path"; else : > "$root$path"; fi
                  mount --rbind "$root$origin" "$root$path"
                  ;;
              esac
            fi
          done
          unset IFS
        }

        # place SOURCE TARGET: makes the target
        place() {
          open "$2"
          [ -e "$root$2" ] && return 0
          parent=$2
          while [ -n "$parent" ] && [ ! -d "$root$parent" ]; do parent=${parent%/*}; done
          case $made in
            *" ${parent:-/} "*) ;;
            *)
              count=$((count + 1))
              mkdir "$root/.origin/$count"
              mount --rbind "$root$parent" "$root/.origin/$count"
              mount -t tmpfs none "$root$parent"
              (cd "$root/.origin/$count" && ls -A) | while read -r name; do
                printf '/.origin/%s/%s\0' "$count" "$name"
              done | xargs -0 -r ln -s -t "$root$parent"
              made="$made$parent "
              ;;
          esac
          folder=$2
          [ -d "$1" ] || folder=${2%/*}
          mkdir -p "$root$folder"
          while [ "$folder" != "$parent" ]; do made="$made$folder "; folder=${folder%/*}; done
          [ -d "$1" ] || : > "$root$2"
        }

        while [ "$1" != "--" ]; do
          target=$(realpath -m "/$2")
          place "$1" "$target"
          mount --rbind "$1" "$root$target"
          shift 2
        done
        shift
        exec chroot "$root" /bin/sh -c 'cd "$0" && exec "$@"' "$workdir" "$@"
        """;

    /// <summary>Writes the script into a directory.</summary>
    public static string WriteTo(string directory)
    {
        string path = Path.Combine(directory, FileName);
        File.WriteAllText(path, Text + "\n");
        return path;
    }

    /// <summary>Builds the command line that runs a command through the script.</summary>
    /// <param name="scratch">An empty directory for this container only.</param>
    public static IReadOnlyList<string> Wrap(
        string script,
        string scratch,
        string hosts,
        string workingDirectory,
        IEnumerable<(string Source, string Target)> mounts,
        IReadOnlyList<string> command) =>
    [
        "setsid", "unshare", "--user", "--map-root-user", "--mount", "/bin/sh", script, scratch, hosts,
            workingDirectory,
        .. mounts.SelectMany(mount => new[] { mount.Source, mount.Target }), "--", .. command,
    ];
}
