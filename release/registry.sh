# Checks $registry, and sets the path of the images and the advice for a failure. Shared by install.sh and publish.sh.

# Container tools send a name without a host to Docker Hub.
[[ $registry =~ ^(localhost|[^/]+[.:][^/]+)(/[a-z0-9._/-]+)?$ && $registry != *://* ]] ||
    fail "'$registry' is not a registry. Give a host without a scheme and a path in lower case, such as ghcr.io/you."

host=${registry%%/*} pull_advice= allows_paths=yes
case $host in
    docker.io | *.docker.io)
        [[ $registry =~ ^[^/]+/[^/]+$ ]] || fail "Docker Hub allows only your account as the path: docker.io/you."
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
