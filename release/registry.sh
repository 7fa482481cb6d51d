# What differs between registries. Shared by install.sh and publish.sh.

# Checks $registry. Then sets $path, below which the images go, and the advice for a push or a pull that fails.
choose_registry() {
    local pattern='^(localhost|[^/]+[.:][^/]+)(/[a-z0-9._/-]+)?$' prefix
    # Container tools send a name without a host to Docker Hub.
    [[ $registry =~ $pattern && $registry != *://* ]] ||
        fail "'$registry' is not a registry. Give a host without a scheme and a path in lower case, such as ghcr.io/you."

    host=${registry%%/*} pull_advice= allows_paths=yes
    case $host in
        docker.io | *.docker.io)
            [[ $registry == */* && $registry != */*/* ]] ||
                fail "Docker Hub allows only your account as the path: docker.io/you."
            flat=yes allows_paths=no
            push_advice="Log in to $host with an access token that may write to the account ${registry#*/}."
            ;;
        ghcr.io)
            push_advice="Log in to ghcr.io with a classic access token that has the scope write:packages."
            pull_advice="New packages on ghcr.io are private, until you change that in their settings. "
            ;;
    esac
    path=$registry/kvoperator names=
    [ "$flat" = no ] || path=$registry names=,image.repository=kv-operator,members.repository=kv-node
    if [[ $host == *.dkr[.-]ecr[.-]* ]]; then
        prefix=$path/ prefix=${prefix#*/}
        push_advice="ECR needs the repositories ${prefix}kv-node and ${prefix}kv-operator first: use"
        push_advice+=" 'aws ecr create-repository'. A login with 'aws ecr get-login-password' lasts 12 hours."
        pull_advice="On EKS, the role of the nodes must be allowed to pull from ECR. "
    fi
}
