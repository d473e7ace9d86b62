# Written by `mainstay crds`. Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    mainstay.dev/schema: '12'
  name: noderemediations.mainstay.dev
spec:
  group: mainstay.dev
  names:
    categories:
    - mainstay
    kind: NodeRemediation
    plural: noderemediations
    shortNames:
    - nrem
    singular: noderemediation
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.target.pod
      name: Target
      type: string
    - jsonPath: .spec.attempt
      name: Attempt
      type: integer
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .status.reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: One attempt to repair one target. It is created before any action is taken.
        properties:
          spec:
            description: 'One attempt on one target: the action, its reason and its policy. It never changes.'
            properties:
              action:
                description: The action to take.
                properties:
                  clearPackets:
                    description: Ask the relayer to relay the packets that it has missed.
                    properties:
                      within:
                        description: Time from the request to its effect.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - within
                    type: object
                  dialPeers:
                    description: Give the node the addresses of healthy nodes.
                    properties:
                      within:
                        description: Time from the request to its effect.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - within
                    type: object
                  failover:
                    description: Let another member of a failover group sign.
                    properties:
                      epoch:
                        description: 'The signing term in which the target is the active signer: the order has no effect on a later one.'
                        format: int64
                        minimum: 0
                        type: integer
                      group:
                        description: Name of the `FailoverGroup`.
                        maxLength: 63
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      identity:
                        description: Name of the `SigningIdentity` whose key the group shares.
                        maxLength: 253
                        minLength: 1
                        type: string
                      rollout:
                        description: If it is a part of a rollout.
                        properties:
                          hasFailed:
                            description: Whether the target has that revision, and has failed with it. Otherwise it gets it next.
                            type: boolean
                          revision:
                            description: The revision of the target's template.
                            maxLength: 253
                            type: string
                        required:
                        - revision
                        type: object
                      within:
                        description: Time from the order to the takeover by another member.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - epoch
                    - group
                    - identity
                    - within
                    type: object
                  grow:
                    description: Enlarge the volume that holds the chain.
                    properties:
                      claim:
                        description: The claim whose request is raised.
                        properties:
                          name:
                            description: Its name.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                          uid:
                            description: 'Its uid: no other claim is touched.'
                            maxLength: 36
                            minLength: 1
                            type: string
                        required:
                        - name
                        - uid
                        type: object
                      from:
                        description: Its capacity before.
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: write a size as Kubernetes does, such as 512Mi, 1.5Ti or 500G
                          rule: self.matches('^[0-9]{1,19}([.][0-9]{1,3})?([KMGTP]i|[kMGTP])?$')
                      to:
                        description: The size that is requested.
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: write a size as Kubernetes does, such as 512Mi, 1.5Ti or 500G
                          rule: self.matches('^[0-9]{1,19}([.][0-9]{1,3})?([KMGTP]i|[kMGTP])?$')
                      within:
                        description: Time from the request to the larger file system.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - claim
                    - from
                    - to
                    - within
                    type: object
                  job:
                    description: Run a suspended `CronJob` once.
                    properties:
                      clear:
                        description: How long the target must be healthy without interruption after the job is complete.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      cronJob:
                        description: Name of the suspended `CronJob` whose template is run.
                        maxLength: 52
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      revision:
                        description: 'Uid and generation of the `CronJob`, as `UID/GENERATION`: if it has changed since, it is not run.'
                        maxLength: 64
                        type: string
                      within:
                        description: Time from the creation of the job to a healthy target.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - clear
                    - cronJob
                    - within
                    type: object
                  memory:
                    description: Raise the memory limit of a container.
                    properties:
                      container:
                        description: Name of the container.
                        maxLength: 63
                        minLength: 1
                        type: string
                      from:
                        description: Its limit before.
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: write a size as Kubernetes does, such as 512Mi, 1.5Ti or 500G
                          rule: self.matches('^[0-9]{1,19}([.][0-9]{1,3})?([KMGTP]i|[kMGTP])?$')
                      template:
                        description: The limit in the pod's template. A later pod that begins with it gets the higher limit too.
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: write a size as Kubernetes does, such as 512Mi, 1.5Ti or 500G
                          rule: self.matches('^[0-9]{1,19}([.][0-9]{1,3})?([KMGTP]i|[kMGTP])?$')
                      to:
                        description: Its new limit.
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: write a size as Kubernetes does, such as 512Mi, 1.5Ti or 500G
                          rule: self.matches('^[0-9]{1,19}([.][0-9]{1,3})?([KMGTP]i|[kMGTP])?$')
                      within:
                        description: Time from the change until the container has run for some minutes.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - container
                    - from
                    - template
                    - to
                    - within
                    type: object
                  move:
                    description: Remove the pod from a lost or cordoned machine.
                    properties:
                      clear:
                        description: How long the new pod must be healthy without interruption.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      method:
                        description: How the pod is removed. After `Delete`, which is for a lost machine, it is deleted by force if it does not end.
                        enum:
                        - Eviction
                        - Delete
                        type: string
                      node:
                        description: The Kubernetes node that it leaves.
                        maxLength: 253
                        minLength: 1
                        type: string
                      within:
                        description: Time from the removal of the pod to a healthy target.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - clear
                    - method
                    - node
                    - within
                    type: object
                  page:
                    description: Alert an operator.
                    properties:
                      sinks:
                        default: []
                        description: Names of the sinks.
                        items:
                          maxLength: 63
                          type: string
                        maxItems: 16
                        type: array
                      text:
                        default: ''
                        description: Text of the alert.
                        maxLength: 2048
                        type: string
                    type: object
                  pull:
                    description: Have the pod's machine pull that image ahead.
                    properties:
                      image:
                        description: The image that the pod's machine pulls.
                        maxLength: 512
                        minLength: 1
                        type: string
                      within:
                        description: Time until the machine has it.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - image
                    - within
                    type: object
                  rejoin:
                    description: Return the pod to its Services.
                    properties:
                      within:
                        description: Time from the change to the update of the endpoints.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - within
                    type: object
                  reroute:
                    description: Take the pod out of its Services, by its label or its readiness gate.
                    properties:
                      within:
                        description: Time from the change to the update of the endpoints.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - within
                    type: object
                  restart:
                    description: Remove the pod, so that its controller recreates it.
                    properties:
                      clear:
                        description: How long the new pod must be healthy without interruption.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      container:
                        description: The container that is restarted instead, because the pod has data that would end with it.
                        maxLength: 63
                        type: string
                      method:
                        description: How the pod is removed.
                        enum:
                        - Eviction
                        - Delete
                        type: string
                      within:
                        description: Time from the end of the old pod to a healthy target.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - clear
                    - method
                    - within
                    type: object
                  resync:
                    description: Replace the data of the node.
                    properties:
                      clear:
                        description: How long the new pod must be healthy without interruption.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      keepOld:
                        description: For how long the old data are kept.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      prepare:
                        description: What the init container `mainstay-prepare` does at the next start of the pod.
                        maxLength: 63
                        minLength: 1
                        type: string
                      snapshot:
                        description: The volume that takes the place of the pod's.
                        properties:
                          claim:
                            description: The claim that is deleted, so that its `StatefulSet` makes another.
                            properties:
                              name:
                                description: Its name.
                                maxLength: 253
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                type: string
                              uid:
                                description: 'Its uid: no other claim is touched.'
                                maxLength: 36
                                minLength: 1
                                type: string
                            required:
                            - name
                            - uid
                            type: object
                          cronJob:
                            description: The suspended `CronJob` that prepares the new volume.
                            maxLength: 52
                            minLength: 1
                            type: string
                          name:
                            description: Name of the `VolumeSnapshot`.
                            maxLength: 253
                            minLength: 1
                            type: string
                          revision:
                            description: Its uid and generation, as `UID/GENERATION`.
                            maxLength: 64
                            type: string
                          size:
                            description: The size of the new volume.
                            maxLength: 24
                            type: string
                            x-kubernetes-validations:
                            - message: write a size as Kubernetes does, such as 512Mi, 1.5Ti or 500G
                              rule: self.matches('^[0-9]{1,19}([.][0-9]{1,3})?([KMGTP]i|[kMGTP])?$')
                          volume:
                            description: The `PersistentVolume` with the old data.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - claim
                        - name
                        - size
                        - volume
                        type: object
                      trial:
                        description: Whether nothing shows that the data are at fault. The init container then puts the old ones back if the new ones fail.
                        type: boolean
                      within:
                        description: Time from the first change to a healthy target.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - clear
                    - keepOld
                    - within
                    type: object
                    x-kubernetes-validations:
                    - message: exactly one of prepare and snapshot
                      rule: has(self.prepare) != has(self.snapshot)
                  rollback:
                    description: Give the pod its image of before a rollout back.
                    properties:
                      clear:
                        description: How long the target must be healthy without interruption.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      from:
                        description: Every container and init container with this image is changed.
                        maxLength: 512
                        minLength: 1
                        type: string
                      release:
                        description: The name of the upgrade; for a rollback, the revision of the `StatefulSet` that has failed.
                        maxLength: 253
                        minLength: 1
                        type: string
                      template:
                        description: The image in the pod's template. A later pod that begins with it is changed too.
                        maxLength: 512
                        minLength: 1
                        type: string
                      to:
                        description: The new image.
                        maxLength: 512
                        minLength: 1
                        type: string
                      within:
                        description: Time from the change to a healthy target.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - clear
                    - from
                    - release
                    - template
                    - to
                    - within
                    type: object
                  rollout:
                    description: Remove the pod, so that its `StatefulSet` recreates it with a new revision.
                    properties:
                      clear:
                        description: How long the new pod must be healthy without interruption.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      from:
                        description: The image of the node before.
                        maxLength: 512
                        type: string
                      method:
                        description: How the pod is removed.
                        enum:
                        - Eviction
                        - Delete
                        type: string
                      revision:
                        description: The revision of the `StatefulSet` that the next pod has.
                        maxLength: 253
                        minLength: 1
                        type: string
                      to:
                        description: Its image in that revision.
                        maxLength: 512
                        type: string
                      within:
                        description: Time from the removal of the pod to a healthy target.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - clear
                    - from
                    - method
                    - revision
                    - to
                    - within
                    type: object
                  standby:
                    description: Stop the pod's workload, and start another.
                    properties:
                      clear:
                        description: How long that pod must be healthy without interruption.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      from:
                        description: Name of the workload that is scaled to zero.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      kind:
                        description: The kind of both workloads.
                        enum:
                        - Deployment
                        - StatefulSet
                        type: string
                      to:
                        description: Name of the workload that is scaled to one.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      within:
                        description: Time from the first change to a healthy pod.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - clear
                    - from
                    - kind
                    - to
                    - within
                    type: object
                  switchUpstream:
                    description: 'Make the pod the only one with the label `mainstay.dev/serving: "true"`.'
                    properties:
                      within:
                        description: Time from the change to the update of the endpoints.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - within
                    type: object
                  upgrade:
                    description: Switch the pod to the declared image of an upgrade.
                    properties:
                      clear:
                        description: How long the target must be healthy without interruption.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      from:
                        description: Every container and init container with this image is changed.
                        maxLength: 512
                        minLength: 1
                        type: string
                      release:
                        description: The name of the upgrade; for a rollback, the revision of the `StatefulSet` that has failed.
                        maxLength: 253
                        minLength: 1
                        type: string
                      template:
                        description: The image in the pod's template. A later pod that begins with it is changed too.
                        maxLength: 512
                        minLength: 1
                        type: string
                      to:
                        description: The new image.
                        maxLength: 512
                        minLength: 1
                        type: string
                      within:
                        description: Time from the change to a healthy target.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - clear
                    - from
                    - release
                    - template
                    - to
                    - within
                    type: object
                type: object
                x-kubernetes-validations:
                - message: exactly one of switchUpstream, reroute, rejoin, dialPeers, clearPackets, grow, memory, upgrade, pull, rollback, rollout, restart, move, resync, job, failover, standby and page
                  rule: '[has(self.switchUpstream), has(self.reroute), has(self.rejoin), has(self.dialPeers), has(self.clearPackets), has(self.grow), has(self.memory), has(self.upgrade), has(self.pull), has(self.rollback), has(self.rollout), has(self.restart), has(self.move), has(self.resync), has(self.job), has(self.failover), has(self.standby), has(self.page)].filter(x, x).size() == 1'
              attempt:
                description: 'Number of this attempt on the replica; it only rises. For a user''s request it has no meaning: write 1.'
                format: int32
                maximum: 1000000
                minimum: 1
                type: integer
              breachAt:
                default: 0
                description: When the breach began (Unix milliseconds, API server's clock).
                format: int64
                type: integer
              decision:
                default: ''
                description: The inputs and guards of the decision as canonical JSON, for `mainstay replay`.
                maxLength: 16384
                type: string
              detectedAt:
                default: 0
                description: When the target became unhealthy (Unix milliseconds, API server's clock).
                format: int64
                type: integer
              network:
                description: The network of the target.
                maxLength: 253
                minLength: 1
                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                type: string
              policy:
                description: The policy that defines the action.
                properties:
                  generation:
                    description: Its generation.
                    format: int64
                    minimum: 0
                    type: integer
                  name:
                    description: Its name; it is in the namespace of the remediation.
                    maxLength: 253
                    minLength: 1
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    type: string
                  uid:
                    description: Its uid.
                    maxLength: 36
                    minLength: 1
                    type: string
                required:
                - generation
                - name
                - uid
                type: object
              requestedBy:
                default: mainstay
                description: |-
                  `mainstay`, or the name of the user who requested the step by creating this object. A user's request bypasses the
                  mode but no guard, and its action must be exactly that of the policy.
                maxLength: 512
                minLength: 1
                type: string
              rules:
                default: []
                description: Names of the rules that fired.
                items:
                  maxLength: 80
                  type: string
                maxItems: 64
                type: array
              target:
                description: The target.
                properties:
                  pod:
                    description: The pod's name.
                    maxLength: 253
                    minLength: 1
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    type: string
                  slot:
                    description: |-
                      The replica that the pod belongs to, across restarts: the pod's name if its controller numbers its pods, else the
                      name of its controller, from the second replica on with a number: `rpc`, `rpc.2`.
                    maxLength: 253
                    minLength: 1
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                    type: string
                  uid:
                    description: 'The pod''s uid: no other pod is touched.'
                    maxLength: 36
                    minLength: 1
                    type: string
                required:
                - pod
                - slot
                - uid
                type: object
            required:
            - action
            - attempt
            - network
            - policy
            - target
            type: object
            x-kubernetes-validations:
            - message: 'a remediation never changes: write a new one instead of changing this'
              rule: self == oldSelf
          status:
            description: Progress of an attempt.
            properties:
              actedAt:
                description: When the API server accepted the removal of the pod (Unix milliseconds, API server's clock).
                format: int64
                type: integer
              deadline:
                description: Deadline of the current phase (Unix milliseconds, API server's clock).
                format: int64
                type: integer
              message:
                description: Explanation of the phase.
                type: string
              otherPods:
                description: The other pods that this step took out of rotation, or returned.
                items:
                  type: string
                maxItems: 256
                type: array
              phase:
                default: Pending
                description: Its phase.
                enum:
                - Pending
                - AwaitingApproval
                - Acting
                - Verifying
                - Succeeded
                - Failed
                - Superseded
                - Withdrawn
                - DryRun
                type: string
              reason:
                description: Reason of the phase in one word, such as the guard that blocked it.
                type: string
              replacement:
                description: The pod that replaced the target, once it is healthy.
                type: string
              stage:
                description: 'For a step with several changes: how many are made, once that is more than the first.'
                maximum: 255
                minimum: 0
                type: integer
              timeline:
                description: Every change of phase, oldest first.
                items:
                  description: One change of phase.
                  properties:
                    at:
                      description: When, by the API server's clock.
                      format: date-time
                      type: string
                    phase:
                      description: The phase that began.
                      enum:
                      - Pending
                      - AwaitingApproval
                      - Acting
                      - Verifying
                      - Succeeded
                      - Failed
                      - Superseded
                      - Withdrawn
                      - DryRun
                      type: string
                    reason:
                      description: Reason of the phase in one word.
                      type: string
                  required:
                  - at
                  - phase
                  type: object
                maxItems: 32
                type: array
            type: object
        required:
        - spec
        title: NodeRemediation
        type: object
    served: true
    storage: true
    subresources:
      status: {}
