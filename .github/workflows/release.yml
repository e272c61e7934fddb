name: release
on:
  push: {tags: ["v[0-9]+.[0-9]+.[0-9]+*"]}
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/ci.yml
  publish:
    needs: test
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: write # the GitHub release
      packages: write # the image
    container:
      image: buildpack-deps:bookworm
      options: --privileged # Buildah mounts the images that it builds
    env:
      BUILDAH_ISOLATION: chroot # as in the tests of the image
    defaults:
      run: {shell: bash}
    steps:
      - uses: actions/checkout@v7
        with: {fetch-depth: 0, persist-credentials: false}
      - name: Let git use the checkout, which belongs to the runner's user
        run: git config --system safe.directory "$GITHUB_WORKSPACE"
      - name: Compare the tag with VERSION
        run: |
          if [ "$GITHUB_REF_NAME" != "v$(cat VERSION)" ]; then
            echo "The tag is $GITHUB_REF_NAME, but VERSION has $(cat VERSION). See Releasing in CONTRIBUTING.md."
            exit 1
          fi
      - uses: actions/setup-go@v7
        # The newest patch release has the standard library's security fixes.
        with: {go-version: "1.27", check-latest: true, cache: false}
      # GoReleaser's hooks build the npm packages with Node.js, and the wheels with Python.
      - uses: actions/setup-node@v7
        with: {node-version: 26}
      - name: Install Python and Buildah
        run: |
          apt-get update -qq
          DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends python3 buildah
      - name: Give Buildah a store that works on the container's overlay file system
        run: |
          cat >/etc/containers/storage.conf <<END
          [storage]
          driver = "vfs"
          graphroot = "/var/lib/containers/storage"
          runroot = "/run/containers/storage"
          END
      - uses: goreleaser/goreleaser-action@v7
        with: {version: v2.11.2, args: release --clean}
        env:
          GITHUB_TOKEN: ${{ github.token }}
          GORELEASER_CURRENT_TAG: ${{ github.ref_name }} # contrib modules may be tagged on the same commit
      - name: Build the image from the released binaries
        run: deploy/image/manifest localhost/murmurate "$GITHUB_REF_NAME" dist
      - name: Push the image
        env:
          TOKEN: ${{ github.token }}
          IMAGE: ghcr.io/${{ github.repository }}
        run: |
          buildah login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$TOKEN"
          tags=("${GITHUB_REF_NAME#v}")
          newest=$(git tag --list 'v[0-9]*' --sort version:refname | sed '/-/d' | tail -n 1)
          if [ "$GITHUB_REF_NAME" = "$newest" ]; then tags+=(latest); fi
          for tag in "${tags[@]}"; do
            buildah manifest push --all --format v2s2 localhost/murmurate "docker://${IMAGE,,}:$tag"
          done
