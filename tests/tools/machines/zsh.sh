# Follows the pages on production and on a disaster in zsh, on real Kubernetes, with a MinIO that insists on its region.

disaster=docs/backup/disaster.md

main() {
    local page archive
    require_packages zsh age buildah curl jq
    for page in $(cd "$root" && grep -rlx '```bash' README.md docs); do
        blocks "$page" | zsh -fn || fail "zsh cannot parse the commands of $page."
    done

    PATH=$scratch:$(bash "$tools/get-kubectl.sh"):$PATH:$(bash "$tools/get-minio.sh")
    export KV_CLUSTER_DIR=$scratch/cluster KV_IMAGE_STORAGE=$scratch/images
    for archive in "$release"/*.oci.tar; do
        buildah --root "$KV_IMAGE_STORAGE/root" --runroot "$KV_IMAGE_STORAGE/run" \
            pull --quiet "oci-archive:$archive" > /dev/null
    done
    bash "$tools/cluster.sh" up --owner $$
    trap '[ $? = 0 ] || bash "$tools/cluster.sh" report prod &> "$scratch/report.log" || true
        bash "$tools/cluster.sh" down' EXIT
    isolated check "$tools/cluster.sh" run
}

ask_bucket() { # REGION CURL-OPTION...
    curl -fsS --max-time 10 --aws-sigv4 "aws:amz:$1:s3" --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
        "${@:2}" "$S3_ENDPOINT/$BUCKET"
}

start_bucket() {
    export BUCKET=backups AWS_REGION=eu-west-1 S3_ENDPOINT=http://$KV_CLUSTER_GATEWAY:9000
    export AWS_ACCESS_KEY_ID=tester AWS_SECRET_ACCESS_KEY=tester-secret
    MINIO_ROOT_USER=$AWS_ACCESS_KEY_ID MINIO_ROOT_PASSWORD=$AWS_SECRET_ACCESS_KEY MINIO_SITE_REGION=$AWS_REGION \
        MINIO_UPDATE=off MINIO_BROWSER=off minio server objects --address "${S3_ENDPOINT#*//}" &> minio.log &
    wait_for "the bucket" ask_bucket "$AWS_REGION" --request PUT
    ask_bucket "$AWS_REGION" > /dev/null
    ! ask_bucket us-east-1 &> /dev/null || fail "the bucket accepts the wrong region."
}

follow() { # PAGE [TEXT]
    local commands
    commands=$(blocks "$@" | sed "s/REGISTRY/localhost/g; s/VERSION/$version/")
    zsh -fe -o pipefail -c "$commands" | tee output
}

check() {
    local version last
    export HOME=$scratch IDENTITY_FILE=backup-key.txt
    mkdir charts
    tar -xzf "$release"/kv-operator-*.tgz -C charts
    tar -xzf "$release"/kubectl-kv-*-linux-amd64.tar.gz
    cp "$release"/{kv-cluster-*.tgz,values-production.yaml} .
    version=$(sed -n 's/^version: //p' charts/kv-operator/Chart.yaml)
    start_bucket

    follow "$disaster" 'helm install kv-operator'
    follow docs/start/production.md
    last=$(kubectl kv ctl demo -n prod put /last write -w json | jq .header.revision)
    kubectl wait -n prod "--for=jsonpath={.status.archive.untilRevision}=$last" kvc/demo --timeout=5m
    kubectl patch -n prod kvc/demo --type merge -p '{"spec":{"deletionProtection":false}}'
    kubectl delete namespace prod --timeout=5m

    follow "$disaster" 'create namespace'
    follow "$disaster" 'kind: Pod'
    grep -q 's3://backups/prod/demo/.*\.db\.zst\.age' output
    follow "$disaster" 'helm install demo'
    follow "$disaster" 'condition=Ready'
    follow "$disaster" 'kubectl kv ctl'
    grep -qx /last output
}
